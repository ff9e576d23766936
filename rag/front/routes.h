/* The routes of the operations on documents and models, as in server/front/http/routes.h. */
#ifndef SHOAL_RAG_FRONT_ROUTES_H
#define SHOAL_RAG_FRONT_ROUTES_H

#include "server/front/http/routes.h"
#include "server/module.h"

extern const struct module_rows rag_operations[];

route_fn rest_create_documents, rest_store_documents, rest_store_file, rest_put_file, rest_get_file,
    rest_get_page, rest_mcp, rest_openai_chunks, rest_upload_file, rest_read_upload;

#endif
