/* The handlers of the routes of documents and questions. */
#ifndef SHOAL_SERVER_FRONT_V1_DOCUMENTS_HANDLERS_H
#define SHOAL_SERVER_FRONT_V1_DOCUMENTS_HANDLERS_H

#include "server/front/http/route.h"

/* documents.c */
route_fn rest_create_documents;
route_fn rest_put_documents;
route_fn rest_check_documents;
route_fn rest_delete_documents;
route_fn rest_get_documents;
route_fn rest_list_documents;
route_fn rest_get_document;
route_fn rest_show_document;

#endif
