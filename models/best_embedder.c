#include "models/best_embedder.h"

#include "models/embedder_names.h"

#include <string.h>

static const struct best_embedder embedders[] = {
    { .word = "best",
      .name = "granite-embedding-english-r2",
      .source = "ibm-granite/granite-embedding-english-r2@47ea694b257b703fee9253d75c2b1f2985180498",
      .weights_sha256 = "23bd9625b32680f180703408ed9d8d7b3a9c1efe4c950111e3ae9d9695b21b29",
      .dim = 768,
      .fingerprint =
          "1:8ca176536e7f655e5e9d947a677488756f76807177658d6889a6756c81818f689e8da780a56190"
          "927483ad87747174827c017f6d7b6b84aa837e66ff5d4e818790836d8a548a6c626063705d6c7876"
          "8b7e767f765d6c9d6e8d859a84788da170987a8f62606a8b8c7d6fdb84748b7075850c848e5f7675"
          "75897f93ff6f5e9794928467698176873f6993648c61aa95737684646e7c7b9a5d7b6c7a62878673"
          "559b88968c61527ea27c77c7a64e5e7293951f728c6c5d8796615f6bfd766c9286" },
    { .word = "best-multilingual",
      .name = LARGE_EMBEDDER,
      .source = "ibm-granite/granite-embedding-311m-multilingual-r2"
                "@44399559930365213510b1ee2eb15ded83374f0e",
      .weights_sha256 = "dcb6431bfa6e817fe100a2b0521360cec3383963b03fa966b685de18ca310d31",
      .dim = 768,
      .fingerprint =
          "1:6c92a85e9a8a56e7a97588809b56547d897067709972605a756f5a4c76aa7c4b4c89be9d7f687e"
          "5c7cba92866a8a6fa484a7a84f6f9aa88e705298769157737283c6986d9c646ee2d0936f76b7773d"
          "708d7a866b956d6c884d716d6d71947c796ea6ba666272637964d99496808658708287916a5e82a1"
          "a5876994717453867d759e937889847ee8b695718391687479845d6c85856a4c6b736d463b6f7c77"
          "3c7394ab667a794e5c62c178c5608d82ac87799b727c96aa849548a2737d5f818f" },
};

#define EMBEDDERS_LEN (sizeof(embedders) / sizeof(embedders[0]))

const struct best_embedder *best_embedder_of_word(const char *word)
{
    for (size_t i = 0; word != NULL && i < EMBEDDERS_LEN; i++) {
        if (strcmp(word, embedders[i].word) == 0) {
            return &embedders[i];
        }
    }
    return NULL;
}

const struct best_embedder *best_embedder_of_name(const char *name)
{
    for (size_t i = 0; name != NULL && i < EMBEDDERS_LEN; i++) {
        if (strcmp(name, embedders[i].name) == 0) {
            return &embedders[i];
        }
    }
    return NULL;
}

const char *best_embedder_resolve(const char *word)
{
    const struct best_embedder *best = best_embedder_of_word(word);
    return best != NULL ? best->name : word;
}
