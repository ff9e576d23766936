"""What GET /collections/{c} shows of the settings that a collection was given, at its creation and
by later changes. Clients know it to the letter, so it changes only on purpose;
test_shown_settings.py sends the requests again. To write the answers anew:

    SHOAL_BIN_DIR=build/bin $(deps/venv.sh path tests/requirements.txt)/bin/python \\
        tests/e2e/shown_settings.py

The bodies are texts, as the order of keys, nulls and the form of numbers are shown again, too."""

import http.client
import pathlib
import sys
import tempfile

from shoald import Shoald

FILE = pathlib.Path(__file__).with_name("shown_settings.txt")
V = '"vectors":{"size":4,"distance":"Dot"}'
AB = ('"vectors":{"a":{"size":4,"distance":"Cosine"},'
      '"b":{"distance":"Euclid","size":8,"on_disk":true}}')
HNSW = ('{"ef_construct":64,"m":8,"on_disk":true,"max_indexing_threads":2,"payload_m":8,'
        '"full_scan_threshold":100,"memory":"cached","inline_storage":false}')
OPTIMIZERS = ('{"flush_interval_sec":1,"deleted_threshold":0.5,"vacuum_min_vector_number":100,'
              '"default_segment_number":2,"max_segment_size":1000,"memmap_threshold":5,'
              '"indexing_threshold":20000,"max_optimization_threads":"auto",'
              '"prevent_unoptimized":true}')
STRICT = ('{"read_rate_limit":1000000,"enabled":true,"max_query_limit":100,"max_timeout":60,'
          '"unindexed_filtering_retrieve":false,"unindexed_filtering_update":true,'
          '"search_max_hnsw_ef":128,"search_allow_exact":true,"search_max_oversampling":3,'
          '"upsert_max_batchsize":1000,"search_max_batchsize":10,'
          '"max_collection_vector_size_bytes":1000000000,'
          '"max_collection_payload_size_bytes":1000000000,"write_rate_limit":1000000,'
          '"max_points_count":1000000,"filter_max_conditions":10,"condition_max_size":100,'
          '"max_payload_index_count":7,"max_resident_memory_percent":99,'
          '"multivector_config":{"a":{"max_vectors":3}},"sparse_config":{"s":{"max_length":9}}}')

# For each collection its creation, and then (method, path behind it, body).
CASES: list[list[tuple[str, str, str]]] = [
    [("PUT", "", body)] for body in (
        "{" + V + "}",
        '{"vectors":{"distance":"Manhattan","size":3}}',
        "{" + V + ',"chunk_words":60}',
        "{}",
        '{"vectors":{}}',
        '{"vectors":null,"hnsw_config":null,"metadata":null}',
        '{"vectors":{"":{"size":2,"distance":"Dot"}}}',
        "{" + AB + "}",
        ('{"vectors":{"size":4,"distance":"Cosine","on_disk":null,"hnsw_config":null,'
        '"datatype":"float16"}}'),
        '{"vectors":{"size":4,"distance":"Cosine","zzz":[1,{"a":2.50}],"datatype":"turbo4"}}',
        ('{"vectors":{"size":4,"distance":"Cosine","datatype":"uint8","memory":"cold",'
        '"multivector_config":{"comparator":"max_sim"},"hnsw_config":{"m":0,"payload_m":16}}}'),
        '{"zzz":1,' + V + ',"links":{"x":null}}',
        "{" + V + ',"hnsw_config":' + HNSW + "}",
        "{" + V + ',"hnsw_config":{"m":null,"links":7,"ef_construct":100000}}',
        "{" + V + ',"hnsw_config":{}}',
        "{" + V + ',"optimizers_config":' + OPTIMIZERS + "}",
        "{" + V + ',"optimizer_config":{"indexing_threshold":0,"max_optimization_threads":3}}',
        "{" + V + ',"optimizers_config":{"deleted_threshold":1,"memmap_threshold":null}}',
        "{" + V + ',"wal_config":{"wal_segments_ahead":2,"wal_capacity_mb":64,"zzz":1}}',
        "{" + V + ',"strict_mode_config":' + STRICT + "}",
        "{" + V + ',"strict_mode_config":{"enabled":false,"zzz":null,'
                  '"search_max_oversampling":2.0}}',
        "{" + V + ',"metadata":{"b":{"deep":[1,2.0,-3,null,"\\u00e4\\n"]},"a":null,"?":1}}',
        "{" + V + ',"embedder":"none of ours"}',
        "{" + V + ',"shoal":{"recall_target":0.95,"index":"hnsw","codec":"rabitq4","ef":50,'
                  '"nprobe":3,"nlist":10,"seal_rows":5000}}',
        "{" + V + ',"shoal":{"index":"ivf_flat","recall_target":1}}',
        "{" + V + ',"shoal":{"index":"flat","codec":"none","zzz":0}}',
        "{" + V + ',"shard_number":2,"replication_factor":2,"write_consistency_factor":1,'
                  '"on_disk_payload":false,"read_fan_out_factor":3,"read_fan_out_delay_ms":50,'
                  '"payload":{"memory":"cached"}}',
        "{" + V + ',"sharding_method":"custom","shard_number":3}',
        "{" + V + ',"sharding_method":"auto"}',
        "{" + V + ',"quantization_config":"Disabled"}',
        "{" + V + ',"quantization_config":{}}',
        "{" + V + ',"quantization_config":{"scalar":null}}',
        "{" + V + ',"quantization":{"scalar":{"type":"int8","quantile":0.99,"always_ram":true}}}',
        "{" + V + ',"quantization_config":{"scalar":{"quantile":1,"memory":"pinned","type":"int8",'
                  '"zzz":true}}}',
        "{" + V + ',"quantization_config":{"binary":{"encoding":"two_bits",'
                  '"query_encoding":"scalar8bits"}}}',
        "{" + V + ',"quantization_config":{"binary":{"always_ram":false}}}',
        "{" + V + ',"quantization_config":{"product":{"compression":"x32"}}}',
        "{" + V + ',"quantization_config":{"turbo":{"bits":"bits1_5"}}}',
        '{"vectors":{"size":4,"distance":"Manhattan"},"quantization_config":{"binary":{}}}',
        ('{"vectors":{"size":4,"distance":"Dot","quantization_config":{"turbo":{"bits":"bits1"}},'
        '"hnsw_config":{"inline_storage":true}}}'),
        '{"vectors":{"size":4,"distance":"Dot"},"hnsw_config":{"inline_storage":true}}',
        '{"sparse_vectors":{"s":{},"t":{"modifier":"idf","index":{"on_disk":true,'
        '"datatype":"float32","full_scan_threshold":10,"memory":"pinned"}},'
        '"u":{"modifier":"none","zzz":1}},' + AB + "}",
    )
] + [
    [("PUT", "", "{" + V + "}"),
     ("PATCH", "", '{"hnsw_config":{"m":8,"on_disk":null}}'),
     ("PATCH", "", '{"hnsw_config":{"ef_construct":50,"m":12,"zzz":1}}'),
     ("PATCH", "", ('{"optimizer_config":{"indexing_threshold":1},'
                    '"metadata":{"b":1,"a":{"x":null}}}')),
     ("PATCH", "", '{"optimizers_config":{"flush_interval_sec":2},"metadata":{"b":null,"c":2.0}}'),
     ("PATCH", "", ('{"params":{"on_disk_payload":false,"replication_factor":3,'
                   '"payload":{"memory":"cold"},"read_fan_out_factor":2}}')),
     ("PATCH", "", '{"params":{"on_disk_payload":null,"replication_factor":1}}'),
     ("PATCH", "", "{}")],
    [("PUT", "", "{" + V + ',"quantization_config":{"scalar":{"type":"int8"}},"shoal":{"ef":9}}'),
     ("PATCH", "", '{"shoal":{"codec":"rabitq"}}'),
     ("PATCH", "", '{"quantization_config":{"binary":{}}}'),
     ("PATCH", "", '{"quantization_config":null,"shoal":{"ef":null,"index":"flat"}}'),
     ("PATCH", "", '{"shoal":{"codec":"pq"},"quantization":{"product":{"compression":"x4"}}}'),
     ("PATCH", "", '{"quantization_config":"Disabled"}')],
    [("PUT", "", "{" + V + ',"strict_mode_config":{"max_query_limit":5,"enabled":false}}'),
     ("PATCH", "", ('{"strict_mode_config":{"enabled":true,"max_query_limit":null,'
                   '"sparse_config":{"s":{"max_length":4}}}}')),
     ("PATCH", "", '{"strict_mode_config":{"sparse_config":{"t":{"max_vectors":5}}}}')],
    [("PUT", "", '{"sparse_vectors":{"s":{"index":{"on_disk":false}}},' + AB + "}"),
     ("PATCH", "", ('{"vectors":{"b":{"quantization_config":{"scalar":{"type":"int8"}},'
                   '"on_disk":false,"hnsw_config":{"m":16}},"a":{"datatype":"float16"}}}')),
     ("PATCH", "", ('{"vectors":{"b":{"quantization_config":"Disabled",'
                   '"hnsw_config":{"ef_construct":64,"m":null}}},'
                   '"sparse_vectors":{"s":{"index":{"memory":"cached"},"modifier":"idf"}}}')),
     ("PATCH", "", '{"vectors":{"b":{"distance":"Dot","memory":"cached"}}}'),
     ("PUT", "/vectors/c", '{"dense":{"distance":"Dot","size":2,"datatype":"uint8"}}'),
     ("PUT", "/vectors/t", '{"sparse":{"datatype":"float32","modifier":"idf"}}'),
     ("PUT", "/vectors/t", '{"sparse":{"modifier":"none"}}'),
     ("DELETE", "/vectors/a", ""),
     ("DELETE", "/vectors/s", ""),
     ("DELETE", "/vectors/zzz", "")],
    [("PUT", "", "{" + V + "}"),
     ("PATCH", "", '{"vectors":{"":{"hnsw_config":{"m":8},"on_disk":true}}}'),
     ("DELETE", "/vectors/zzz", ""),
     ("PUT", "/vectors/more", '{"dense":{"size":2,"distance":"Cosine"}}'),
     ("PUT", "/vectors/s", '{"sparse":{}}'),
     ("DELETE", "/vectors/more", "")],
    [("PUT", "", "{}"),
     ("PUT", "/vectors/s", '{"sparse":{}}'),
     ("PUT", "/vectors/v", '{"dense":{"size":2,"distance":"Cosine"}}')],
    [("PUT", "", "{" + V + ',"hnsw_config":{"indexing_effort":"high","indexing_algorithm":"hnsw"},'
                 '"rescoring_strategy":"auto","quantization_config":{"turbo":{"bits":"bits8"}}}'),
     ("PATCH", "", '{"strict_mode_config":{"require_tenant_filter":true}}'),
     ("PATCH", "", '{"hnsw_config":{"ef_construct":64},"params":{"id_tracker":{"memory":"cold"}}}'),
     ("PATCH", "", '{"rescoring_strategy":"by_segment"}')],
    [("PUT", "", '{"vectors":{"size":4,"distance":"Dot","datatype":"turbo8"}}'),
     ("PATCH", "", '{"vectors":{"":{"datatype":"turbo16"}}}')],
    [("PUT", "", '{"hnsw_config":{"indexing_effort":7,"indexing_algorithm":[]},"id_tracker":1}')],
]


def ask(server: Shoald, method: str, path: str, body: str = "") -> tuple[int, str]:
    """Status and answer, as the text that it is."""
    host, port = server.http.rsplit(":", 1)
    connection = http.client.HTTPConnection(host, int(port), timeout=60)
    try:
        connection.request(method, path, body=body.encode() or None)
        response = connection.getresponse()
        return response.status, response.read().decode()
    finally:
        connection.close()


def shown(server: Shoald, name: str) -> str:
    """Warnings and settings, as they are written."""
    status, text = ask(server, "GET", f"/collections/{name}")
    assert status == 200, text
    begin, end = text.index('"config":'), text.rindex(',"payload_schema":')
    warned = text.find('"warnings":')
    before = text[warned:text.index("]", warned) + 1] if warned >= 0 else ""
    return before + text[begin:end]


def answers(server: Shoald) -> list[str]:
    """For each request a line, one with its status, and one with what is shown after it."""
    lines = []
    for number, steps in enumerate(CASES):
        for method, path, body in steps:
            status, text = ask(server, method, f"/collections/c{number}{path}", body)
            assert status == 200, f"{method} {path} {body}: {text}"
            lines += [f"{method} {path} {body}".strip(), shown(server, f"c{number}"), ""]
        ask(server, "DELETE", f"/collections/c{number}")
    return lines


def main() -> None:
    with tempfile.TemporaryDirectory() as folder, \
            Shoald(pathlib.Path(folder) / "data", args=["--log-level", "error"]) as server:
        lines = answers(server)
    FILE.write_text("\n".join(["# Written by shown_settings.py.", *lines]))
    print(f"{len(lines) // 3} answers", file=sys.stderr)


if __name__ == "__main__":
    main()
