// Lays vectors out in two dimensions so that neighbours stay neighbours: exact t-SNE (van der Maaten and
// Hinton, 2008). Its time grows with the square of the number of vectors, so it is for a sample.

const ROUNDS = 300;
/** In the first rounds neighbours attract each other more, so that groups form before they spread. */
const EARLY_ROUNDS = 100;
const EXAGGERATION = 8;
const PERPLEXITY = 25;

/**
 * Turns the squared distances of a point into the chances that it picks each other point as its neighbour.
 * The width of its Gaussian is found by bisection, so that it has about `perplexity` neighbours.
 * @param {Float64Array} distances with Infinity for the point itself
 * @param {number} perplexity
 */
function affinities(distances, perplexity) {
  const least = Math.min(...distances);
  const spread = Math.max(...distances.filter(Number.isFinite)) - least || 1;
  const chances = new Float64Array(distances.length);
  let [low, high, sum] = [-4, 20, 1]; // The logarithm of the precision lies between the first two.
  for (let round = 0; round < 16; round++) {
    const precision = Math.exp((low + high) / 2) / spread;
    let energy = 0;
    sum = 0;
    for (let j = 0; j < distances.length; j++) {
      const exponent = precision * (distances[j] - least);
      chances[j] = Math.exp(-exponent);
      sum += chances[j];
      energy += chances[j] > 0 ? chances[j] * exponent : 0;
    }
    if (Math.log(sum) + energy / sum > Math.log(perplexity)) low = (low + high) / 2;
    else high = (low + high) / 2;
  }
  return chances.map((chance) => chance / sum);
}

/**
 * @param {number[]} a
 * @param {number[]} b
 */
function squaredDistance(a, b) {
  let sum = 0;
  for (let k = 0; k < a.length; k++) sum += (a[k] - b[k]) ** 2;
  return sum;
}

/**
 * Returns the gradient of the divergence between the affinities and those of the layout.
 * @param {Float64Array[]} joint the affinity of each point with each earlier one
 * @param {Float64Array} xy
 * @param {number} exaggeration
 */
function gradient(joint, xy, exaggeration) {
  const pull = new Float64Array(xy.length);
  const push = new Float64Array(xy.length);
  let total = 0;
  for (let i = 0; i < joint.length; i++) {
    const row = joint[i];
    const x = xy[2 * i];
    const y = xy[2 * i + 1];
    let pullX = 0;
    let pullY = 0;
    let pushX = 0;
    let pushY = 0;
    for (let j = 0; j < i; j++) {
      const dx = x - xy[2 * j];
      const dy = y - xy[2 * j + 1];
      const q = 1 / (1 + dx * dx + dy * dy);
      const attraction = row[j] * q;
      const repulsion = q * q;
      total += 2 * q;
      pullX += attraction * dx;
      pullY += attraction * dy;
      pushX += repulsion * dx;
      pushY += repulsion * dy;
      pull[2 * j] -= attraction * dx;
      pull[2 * j + 1] -= attraction * dy;
      push[2 * j] -= repulsion * dx;
      push[2 * j + 1] -= repulsion * dy;
    }
    pull.set([pullX, pullY], 2 * i);
    push.set([pushX, pushY], 2 * i);
  }
  return pull.map((force, k) => 4 * (exaggeration * force - push[k] / total));
}

/**
 * Yields the layout after each small piece of work, as x and y of each vector in turn.
 * @param {number[][]} vectors
 */
export function* tsne(vectors) {
  const n = vectors.length;
  // The points begin on a small spiral, so the same vectors always give the same map.
  const xy = Float64Array.from({ length: 2 * n }, (_, k) => {
    const i = k >> 1;
    return 0.01 * Math.sqrt(i / n) * (k % 2 === 0 ? Math.cos(2.4 * i) : Math.sin(2.4 * i));
  });
  yield xy;
  if (n < 3) return;
  /** @type {Float64Array[]} */
  const chances = [];
  for (const vector of vectors) {
    const distances = Float64Array.from(vectors, (other) =>
      other === vector ? Infinity : squaredDistance(vector, other),
    );
    chances.push(affinities(distances, Math.min(PERPLEXITY, Math.max((n - 1) / 3, 1.5))));
    yield xy;
  }
  const joint = chances.map((row, i) =>
    row.slice(0, i).map((chance, j) => (chance + chances[j][i]) / (2 * n)),
  );
  const velocity = new Float64Array(2 * n);
  for (let round = 0; round < ROUNDS; round++) {
    const isEarly = round < EARLY_ROUNDS;
    const exaggeration = isEarly ? EXAGGERATION : 1;
    const slope = gradient(joint, xy, exaggeration);
    for (let k = 0; k < 2 * n; k++) {
      velocity[k] = (isEarly ? 0.5 : 0.8) * velocity[k] - (n / exaggeration / 4) * slope[k];
      xy[k] += velocity[k];
    }
    yield xy;
  }
}
