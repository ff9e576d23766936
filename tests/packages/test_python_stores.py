"""The stores of the Python package with the frameworks that they are for (python_stores.py), and
data frames."""

from python_package import ROOT, Home, run

FRAMEWORKS = ROOT / "tests/e2e/clients/frameworks.txt"

FRAMES = """
import pandas, polars, shoal

db = shoal.open("./data")
table = {"id": [1, 2], "vector": [[1.0, 0.0], [0.0, 1.0]], "name": ["a", None], "n": [1, 2]}
for name, frame in (("pandas", pandas.DataFrame(table)), ("polars", polars.DataFrame(table))):
    assert db[name].upsert_frame(frame) == [1, 2]
    found = db[name].nearest(frame["vector"][1], limit=2)
    assert [p.payload for p in found] == [{"n": 2}, {"name": "a", "n": 1}]
    assert found.to_pandas()["n"].tolist() == [2, 1] == found.to_polars()["n"].to_list()
print(db.ingest("notes", progress=True))
"""


def test_the_frameworks_find_and_answer(wheel, tmp_path):
    home = Home(tmp_path, "--no-index", wheel)
    python = run(ROOT / "deps/venv.sh", "build", FRAMEWORKS).split()[-1] + "/bin/python"
    run(python, "-m", "pytest", "-q", "-p", "no:cacheprovider", "--noconftest",
        ROOT / "tests/packages/python_stores.py", cwd=tmp_path,
        env={**home.env, "PYTHONPATH": str(home.packages)})


def test_data_frames_go_in_and_come_out(wheel, tmp_path):
    home = Home(tmp_path, wheel, "pandas", "polars", "tqdm")
    assert "2 stored" in home.run(home.python, "-c", FRAMES)
