"""Random vectors of every kind and queries over them, as JSON."""

import random_payloads
from random_formulas import Formula

# Those whose scores are distances are better the smaller they are.
DENSE = {"": "Dot", "cosine": "Cosine", "euclid": "Euclid", "manhattan": "Manhattan"}
MULTI = {"many": "Cosine", "many_dot": "Dot"}
SPARSE = {"words": {}, "rare": {"modifier": "idf"}}
NAMES = [*DENSE, *MULTI, *SPARSE]
DIM = 12
MAX_SIM = {"multivector_config": {"comparator": "max_sim"}}
CONFIG = {
    "vectors": {
        **{name: {"size": DIM, "distance": d} for name, d in DENSE.items()},
        **{name: {"size": DIM, "distance": d, **MAX_SIM} for name, d in MULTI.items()},
    },
    "sparse_vectors": SPARSE,
}


def row(r):
    """Of so many digits that sums of differences are hardly ever equal."""
    return [round(r.gauss(0, 1), 6) for _ in range(DIM)]


def vector(r, name):
    if name in DENSE:
        return row(r)
    if name in MULTI:
        return [row(r) for _ in range(r.randint(1, 3))]
    indices = r.sample(range(30), r.randint(1, 6))
    return {"indices": indices, "values": [round(r.uniform(0.1, 3), 6) for _ in indices]}


def vectors(r, chance=0.85):
    return {name: vector(r, name) for name in NAMES if r.random() < chance}


class Queries:
    """`owners`: by name of a vector, the ids of points that have it."""

    def __init__(self, r, owners):
        self.r = r
        self.owners = owners

    def input(self, name):
        if self.owners[name] and self.r.random() < 0.3:
            return self.r.choice(self.owners[name])
        return vector(self.r, name)

    def inputs(self, name, least, most):
        return [self.input(name) for _ in range(self.r.randint(least, most))]

    def pairs(self, name, least, most):
        both = ("positive", "negative")
        return [
            {side: self.input(name) for side in both} for _ in range(self.r.randint(least, most))
        ]

    def filter(self, chance=0.3):
        return random_payloads.filter(self.r, 1) if self.r.random() < chance else None

    def nearest(self, name):
        return {"nearest": self.input(name)}

    def mmr(self, name):
        return {
            "nearest": self.input(name),
            "mmr": {"diversity": self.r.choice([None, 0.2, 0.8]), "candidates_limit": 40},
        }

    def recommend(self, name):
        strategy = self.r.choice(["average_vector", "best_score", "sum_scores"])
        positive = self.inputs(name, 1 if strategy == "average_vector" else 0, 3)
        negative = self.inputs(name, 0 if positive else 1, 3)
        return {"recommend": {"positive": positive, "negative": negative, "strategy": strategy}}

    def discover(self, name):
        return {"discover": {"target": self.input(name), "context": self.pairs(name, 1, 3)}}

    def context(self, name):
        return {"context": self.pairs(name, 1, 3)}

    def feedback(self, name):
        items = [
            {"example": self.input(name), "score": round(self.r.random(), 2)}
            for _ in range(self.r.randint(1, 3))
        ]
        strategy = {"naive": {"a": 0.7, "b": 0.4, "c": -0.2}}
        return {
            "relevance_feedback": {
                "target": self.input(name), "feedback": items, "strategy": strategy
            }
        }

    def scoring(self, inner):
        """Where others are built upon it, there may be no equal scores: which of them come, and in
        which order, is left open. Examples without common words have many."""
        kinds = ["nearest"] * 3 + ["mmr", "recommend", "recommend", "discover", "feedback"]
        kind = self.r.choice(kinds)
        # Local mode has feedback for dense vectors alone.
        name = self.r.choice(list(DENSE) if kind == "feedback" else NAMES)
        kind = "nearest" if inner and name in SPARSE else kind
        return {"query": getattr(self, kind)(name), "using": name, "params": {"exact": True}}

    def fusion(self, sources, inner):
        weights = [round(self.r.uniform(0.1, 3), 4) for _ in sources]
        weighted = {"rrf": {"k": 5, "weights": weights}}
        # Local mode's dbsf puts the farthest point first (qdrant/qdrant-client#1455).
        has_distances = any(source.get("using") in ("euclid", "manhattan") for source in sources)
        by_scores = {"fusion": "rrf" if has_distances else "dbsf"}
        others = [{"fusion": "rrf"}, by_scores, {"rrf": {"k": self.r.choice([1, 60])}}]
        return weighted if inner else self.r.choice([weighted, *others])

    def over(self, sources, inner):
        """What makes one list of those that the prefetches found, out of their scores; and a filter
        for all of them, where it cannot work on every point."""
        if self.r.random() < 0.5:
            return {"query": self.fusion(sources, inner)}, None
        formula = Formula(self.r, len(sources))
        return {"query": formula.query()}, formula.filter()

    def stage(self, depth, inner=False):
        """A query, over others where there is depth left."""
        made, wanted = self.scoring(inner), None
        if depth and self.r.random() < 0.5:
            sources = [
                {**self.stage(depth - 1, True), "limit": self.r.choice([5, 20, 60])}
                for _ in range(self.r.randint(1, 3))
            ]
            if self.r.random() < 0.75:
                made, wanted = self.over(sources, inner)
            made["prefetch"] = sources
        filters = [f for f in (self.filter(), wanted) if f is not None]
        return {**made, "filter": {"must": filters}} if filters else made

    def request(self):
        made = self.stage(2)
        made["limit"] = self.r.choice([1, 10, 50])
        if self.r.random() < 0.2 and "mmr" not in made["query"]:
            made["offset"] = self.r.randrange(1, 8)
        return made
