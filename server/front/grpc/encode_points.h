/* The encoder of gRPC for the typed results of points. It writes all of a reply but its time.
 *
 * Threads: as server/front/qdrant/encoder.h. */
#ifndef SHOAL_SERVER_FRONT_GRPC_ENCODE_POINTS_H
#define SHOAL_SERVER_FRONT_GRPC_ENCODE_POINTS_H

#include "server/front/qdrant/encoder.h"

extern const struct rest_encoder grpc_points_encoder;

#endif
