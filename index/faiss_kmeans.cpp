/* K-means by faiss::Clustering, cancellable and with a chosen number of threads. */
#include "index/faiss_shim.h"

#include "index/faiss_error.hpp"
#include "index/kernel/clones.h"

extern "C" {
#include "index/team.h"
}

#include <faiss/Clustering.h>
#include <faiss/IndexFlat.h>

#include <omp.h>

#include <algorithm>
#include <cassert>
#include <cmath>
#include <memory>
#include <mutex>
#include <numeric>
#include <vector>

extern "C" int sgemm_(const char *turn_a, const char *turn_b, int *m, int *n, int *k,
                      const float *alpha, const float *a, int *a_step, const float *b, int *b_step,
                      float *beta, float *c, int *c_step);
/* OpenBLAS runs threads of its own beside OpenMP's. Weak, so that another BLAS links as well. */
extern "C" __attribute__((weak)) void openblas_set_num_threads(int threads);
extern "C" __attribute__((weak)) int openblas_get_num_threads(void);

namespace
{

/* Training rows a centroid. Recall at equal cost did not rise beyond it on GloVe, and the time of
 * training is proportional to it. */
constexpr int TRAIN_ROWS_PER_LIST_MAX = 64;
/* Rows of a worker between two looks at the cancel flag. */
constexpr faiss::idx_t BLOCK_ROWS = 4096;
/* Products of rows and centroids that a worker makes at once: they stay in its cache. */
constexpr faiss::idx_t PRODUCTS = 1 << 16;
constexpr faiss::idx_t PRODUCT_ROWS_MIN = 32;
constexpr int LANES = 16;
/* Centroids of so few floats in all, as those of PQ, are compared sooner than matrices are
 * multiplied. */
constexpr faiss::idx_t FEW_FLOATS = 32;

bool is_few(const faiss_kmeans_config &config)
{
    return !config.inner_product && config.lists * config.dim <= FEW_FLOATS;
}

/* Keeps FAISS and BLAS to the calling thread for one call: their threads wait for each other by
 * spinning, at every product. OpenMP's count is the calling thread's own. OpenBLAS's is the
 * process's, and comes back when the last of the calls that overlap ends. */
class OneThread
{
  public:
    OneThread() : omp_before(omp_get_max_threads())
    {
        omp_set_num_threads(1);
        const std::lock_guard<std::mutex> lock(mutex);
        if (calls++ == 0 && openblas_get_num_threads != nullptr &&
            openblas_set_num_threads != nullptr) {
            blas_before = openblas_get_num_threads();
            openblas_set_num_threads(1);
        }
    }
    ~OneThread()
    {
        omp_set_num_threads(omp_before);
        const std::lock_guard<std::mutex> lock(mutex);
        if (--calls == 0 && blas_before > 1 && openblas_set_num_threads != nullptr) {
            openblas_set_num_threads(blas_before);
        }
    }
    OneThread(const OneThread &) = delete;
    OneThread &operator=(const OneThread &) = delete;

  private:
    int omp_before;
    static inline std::mutex mutex;
    static inline int calls = 0;       /* mutex */
    static inline int blas_before = 0; /* mutex */
};

/* The i with the greatest products[i] - less[i]. Lanes let the compiler compare several at once. */
CLONED int best_of(const float *products, const float *less, int len)
{
    float most[LANES];
    int where[LANES] = {};
    std::fill_n(most, LANES, -INFINITY);
    const auto take = [&](int lane, int i) {
        const float value = products[i] - less[i];
        where[lane] = value > most[lane] ? i : where[lane];
        most[lane] = value > most[lane] ? value : most[lane];
    };
    int at = 0;
    for (; at + LANES <= len; at += LANES) {
#pragma GCC unroll 1
        for (int lane = 0; lane < LANES; lane++) {
            take(lane, at + lane);
        }
    }
    for (; at < len; at++) {
        take(0, at);
    }
    return where[std::max_element(most, most + LANES) - most];
}

/* Some rows, each of which gets its nearest centroid. */
struct Block {
    const faiss::IndexFlat &centroids;
    faiss::idx_t product_rows;
    unsigned workers;
    float *products;   /* for each worker product_rows x centroids */
    const float *less; /* of each centroid half its squares; by the inner product 0 */
    const float *rows;
    faiss::idx_t len;
    float *distances;
    faiss::idx_t *labels;
};

void assign_share(void *arg, unsigned worker)
{
    const Block &b = *static_cast<const Block *>(arg);
    int lists = static_cast<int>(b.centroids.ntotal);
    int dim = b.centroids.d;
    float one = 1;
    float zero = 0;
    float *products = b.products + worker * b.product_rows * lists;
    for (faiss::idx_t at = worker * b.product_rows; at < b.len; at += b.workers * b.product_rows) {
        int len = static_cast<int>(std::min(b.product_rows, b.len - at));
        const float *row = b.rows + at * dim;
        sgemm_("T", "N", &lists, &len, &dim, &one, b.centroids.get_xb(), &dim, row, &dim, &zero,
               products, &lists);
        for (faiss::idx_t i = 0; i < len; i++, row += dim) {
            const int best = best_of(products + i * lists, b.less, lists);
            const float value = products[i * lists + best] - b.less[best];
            b.labels[at + i] = best;
            b.distances[at + i] = b.centroids.metric_type == faiss::METRIC_INNER_PRODUCT
                                      ? value
                                      : std::inner_product(row, row + dim, row, -2 * value);
        }
    }
}

/* The index that Clustering assigns rows with: flat, but searched by a team, and in blocks, so that
 * a cancelled build stops soon. */
struct Assigner : faiss::IndexFlat {
    const faiss_kmeans_config &config;
    struct team *team;

    Assigner(const faiss_kmeans_config &c, struct team *t)
        : faiss::IndexFlat(static_cast<faiss::idx_t>(c.dim),
                           c.inner_product ? faiss::METRIC_INNER_PRODUCT : faiss::METRIC_L2),
          config(c), team(t)
    {
    }

    void search(faiss::idx_t n, const float *x, faiss::idx_t k, float *distances,
                faiss::idx_t *labels, const faiss::SearchParameters *) const override
    {
        assert(k == 1);
        if (is_few(config)) {
            return search_few(n, x, distances, labels);
        }
        const unsigned workers = team_len(team);
        const faiss::idx_t product_rows = std::max(PRODUCTS / ntotal, PRODUCT_ROWS_MIN);
        std::vector<float> products(static_cast<size_t>(workers * product_rows * ntotal));
        std::vector<float> less(static_cast<size_t>(ntotal));
        for (size_t c = 0; c < less.size() && !config.inner_product; c++) {
            const float *centroid = get_xb() + c * config.dim;
            less[c] = std::inner_product(centroid, centroid + d, centroid, 0.0f) / 2;
        }
        const faiss::idx_t step = workers * (BLOCK_ROWS / product_rows + 1) * product_rows;
        for (faiss::idx_t at = 0; at < n; at += step) {
            if (config.canceled != nullptr && config.canceled(config.arg)) {
                throw shoal::Canceled();
            }
            Block block = {
                *this,      product_rows,           workers,        products.data(), less.data(),
                x + at * d, std::min(step, n - at), distances + at, labels + at
            };
            team_run(team, assign_share, &block);
        }
    }

    void search_few(faiss::idx_t n, const float *x, float *distances, faiss::idx_t *labels) const
    {
        for (faiss::idx_t i = 0; i < n; i++, x += d) {
            const float *centroid = get_xb();
            for (faiss::idx_t c = 0; c < ntotal; c++, centroid += d) {
                float sum = 0;
                for (int j = 0; j < d; j++) {
                    sum += (x[j] - centroid[j]) * (x[j] - centroid[j]);
                }
                if (c == 0 || sum < distances[i]) {
                    distances[i] = sum;
                    labels[i] = c;
                }
            }
        }
    }
};

} // namespace

enum shoal_err faiss_kmeans_train(const struct faiss_kmeans_config *config, float *centroids,
                                  struct errbuf *why)
{
    struct team *made = nullptr;
    const enum shoal_err rc = team_new(is_few(*config) ? 1 : config->threads, &made, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const std::unique_ptr<struct team, decltype(&team_free)> team(made, team_free);
    return shoal::guarded(why, "k-means", [&] {
        OneThread one_thread;
        faiss::ClusteringParameters params;
        params.niter = static_cast<int>(config->iterations);
        params.seed = static_cast<int>(config->seed & 0x7fffffff);
        params.spherical = config->inner_product;
        params.min_points_per_centroid = 1; /* else FAISS writes warnings on stderr */
        params.max_points_per_centroid = TRAIN_ROWS_PER_LIST_MAX;
        params.check_input_data_for_NaNs = false; /* the shard accepts finite vectors only */
        faiss::Clustering clustering(static_cast<int>(config->dim), static_cast<int>(config->lists),
                                     params);
        Assigner assigner(*config, team.get());
        clustering.train(static_cast<faiss::idx_t>(config->rows), config->vectors, assigner);
        std::copy(clustering.centroids.begin(), clustering.centroids.end(), centroids);
    });
}
