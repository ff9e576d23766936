# The slow steps of install.sh side by side. They share one job server, so that every core has work
# and none has too much.
.PHONY: llama_core llama_extras native lmdb pdfium qdrant raft parquet encoding compound mime regex
llama_core llama_extras:
	+@deps/llama.sh $(@:llama_%=%) build
native lmdb pdfium qdrant:
	+@deps/$@.sh build
raft parquet encoding compound mime regex:
	+@deps/face.sh $@ build

llama_extras: llama_core
