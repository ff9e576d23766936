# The slow steps of install.sh side by side. They share one job server, so that every core has work
# and none has too much.
.PHONY: llama native pdfium qdrant raft parquet encoding compound
llama native pdfium qdrant:
	+@deps/$@.sh build
raft parquet encoding compound:
	+@deps/face.sh $@ build
