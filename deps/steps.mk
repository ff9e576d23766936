# The slow steps of install.sh side by side. They share one job server, so that every core has work
# and none has too much.
llama := llama_source llama_vocab llama_core llama_extras
libraries := native lmdb pdfium qdrant
faces := raft parquet encoding compound mime regex
.PHONY: native_quick $(llama) $(libraries) $(faces)
$(llama):
	+@deps/llama.sh $(@:llama_%=%) build
$(libraries):
	+@deps/$@.sh build
native_quick:
	+@deps/native.sh quick build
$(faces):
	+@deps/face.sh $@ build

llama_extras: llama_core
