/* Provider spec: what a user says about a provider, in the text of --provider.
 *
 *     https://api.example.com/v1,key-env=EXAMPLE_KEY,generator=large http://localhost:11434
 *
 * White space separates providers, and commas separate a URL from its settings. No error text
 * repeats a value, because a key may stand in any place by mistake.
 *
 * Threads: pure functions. */
#ifndef SHOAL_MODELS_PROVIDERS_PROVIDER_SPEC_H
#define SHOAL_MODELS_PROVIDERS_PROVIDER_SPEC_H

#include "models/served_model.h"

#define PROVIDER_SPECS_MAX 16
#define PROVIDER_URL_MAX 255
#define PROVIDER_SECRET_MAX 4095
#define PROVIDER_BATCH_LEN_MAX 1024

/* The kinds of models that a provider can have. */
#define PROVIDER_KINDS_LEN 3
extern const enum model_kind provider_kinds[PROVIDER_KINDS_LEN];

struct provider_spec {
    char name[PROVIDER_NAME_MAX + 1]; /* By default it is the URL's host and port. */
    char url[PROVIDER_URL_MAX + 1];   /* The routes follow it. It has no user and no password. */
    char zone[ZONE_NAME_MAX + 1];     /* empty: none */
    bool is_loopback;
    char login[512]; /* "USER:PASSWORD" from the URL, decoded; may be empty, as are the next */
    char key_env[128];
    char key_file[1024];
    char key_header[64]; /* the header field for the key; empty: it is a bearer token */
    char headers[1024];  /* further fields, each as "NAME:VALUE\n" */
    char query[256];     /* of every request, without the "?" */
    char defaults[PROVIDER_KINDS_LEN][MODEL_NAME_MAX + 1]; /* in the order of provider_kinds */
    uint32_t context;   /* of its language models, in tokens; 0: as the provider tells */
    uint32_t billions;  /* of their parameters; 0: as the provider tells */
    uint32_t batch_len; /* texts of one request */
    uint32_t
        silence_s; /* A request fails when the provider sends nothing for so long; 0: default */
};

/* Fills up to PROVIDER_SPECS_MAX specs. NULL, "" and "off" name none. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err provider_specs_parse(const char *text, struct provider_spec *out,
                                                     size_t *len, struct errbuf *why);

#endif
