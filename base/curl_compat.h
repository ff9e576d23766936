/* What differs between the versions of libcurl that Shoal builds with, from 7.74 on. Only modules
 * that link libcurl include this. */
#ifndef SHOAL_BASE_CURL_COMPAT_H
#define SHOAL_BASE_CURL_COMPAT_H

#include "base/scan.h"

#include <curl/curl.h>
#include <strings.h>

/* Allows HTTP and HTTPS alone. With `stays_secure`, a redirect must lead to HTTPS. */
static inline void curl_allow_http(CURL *c, bool stays_secure)
{
#if CURL_AT_LEAST_VERSION(7, 85, 0)
    (void)curl_easy_setopt(c, CURLOPT_PROTOCOLS_STR, "http,https");
    (void)curl_easy_setopt(c, CURLOPT_REDIR_PROTOCOLS_STR, stays_secure ? "https" : "http,https");
#else
    const long both = CURLPROTO_HTTP | CURLPROTO_HTTPS;
    (void)curl_easy_setopt(c, CURLOPT_PROTOCOLS, both);
    (void)curl_easy_setopt(c, CURLOPT_REDIR_PROTOCOLS, stays_secure ? (long)CURLPROTO_HTTPS : both);
#endif
}

/* For a header callback: returns whether the line is the field `name`, and then its value. */
static inline bool curl_line_has(struct slice line, const char *name, struct slice *value)
{
    const size_t len = strlen(name);
    if (line.len <= len || line.data[len] != ':' || strncasecmp(line.data, name, len) != 0) {
        return false;
    }
    *value = line_strip(line_from(line, len + 1), " \t\r\n");
    return true;
}

#endif
