# Shoal's front door. The work is done by CMake (presets in CMakePresets.json), by deps/install.sh and by the
# scripts named below; each target here says what it calls.
#
#   SHOAL_CACHE=DIR         where dependencies and the caches of compiler and linters are kept (default: ~/.cache/shoal)
#   GPU=vulkan|cuda|off     let the models use a GPU (docs/gpu.md); the build remembers it
#   SHOAL_WERROR=ON         warnings are errors, as in CI
#   JOBS=N                  parallel jobs (default: one per core)

ifneq ($(shell uname -s),Linux)
$(error Shoal builds only on Linux. On macOS and Windows, run "docker build -t shoal ." and see Containers in docs/packages.md)
endif

SHELL := /bin/bash
.DEFAULT_GOAL := all
JOBS ?= $(shell nproc)
FUZZ_SECONDS ?= 60
PREFIX ?= /usr/local
GPU =
export SHOAL_GPU_BACKEND = $(GPU)
export JOBS
# Tools that the system lacks are there (deps/tools.sh).
export PATH := $(shell deps/install.sh cache)/tools/bin:$(PATH)

configure = cmake --preset release --log-level=WARNING
build = cmake --build --preset release -j $(JOBS) --target $(1)
install = DESTDIR="$(DESTDIR)" "$$(sed -n 's/^CMAKE_COMMAND:INTERNAL=//p' build/release/CMakeCache.txt)" \
	--install build/release --prefix "$(PREFIX)"

.PHONY: all ask deps test-deps release portable core deb deb-core arm demo run test test-core test-sanitized test-clients test-packages test-publishers test-arm test-vnni test-gpu release-check wheel typescript asan tsan ubsan fuzz chaos kills bench lint lint-new format check install install-core uninstall pins clean help

all: release ## build/bin/shoald, build/bin/shoal, build/lib/libshoal.so (the default)

deps: ## install and build what is missing: packages, native libraries
	@deps/install.sh

test-deps: ## what tests need besides
	@deps/install.sh test

release: ## the optimised build, one for every CPU since 2010, with the models
	@scripts/build.sh

portable: ## the same without the models, as packages carry it
	@scripts/build.sh programs

core: ## the vector database alone, without documents and models: build/core/{bin,lib}
	@scripts/build.sh core

deb: portable ## Debian packages with it, in build/packages
	@packaging/deb.sh build/release

deb-core: core ## the Debian package shoal-core, in build/packages
	@packaging/deb.sh build/release shoal-core

arm: ## all of Shoal for 64-bit ARM, with its Debian packages and its wheel: build/arm64/{bin,lib,packages}
	@deps/arm.sh scripts/build_arm.sh

# The first answer comes before the rest of the build, unless its libraries are there already.
ask demo: export SHOAL_QUICK = $(shell test -d "$$(deps/llama.sh extras path 2>/dev/null)" && echo OFF || echo ON)

# What was typed reaches the script as it is, also with a dollar sign.
unexport FOLDER Q
ask: export ASK_FOLDER := $(value FOLDER)
ask: export ASK_QUESTION := $(value Q)
ask: ## answers from the manual, or from your own files: make ask FOLDER=~/notes Q="When does the harbour open?"
	@scripts/ask.sh "$$ASK_FOLDER" "$$ASK_QUESTION"

demo: ## a cluster on this machine: cited answers, a rate limit, a killed node and the local model
	@scripts/demo.sh

run: ## the demo's cluster, kept running until Ctrl-C
	@scripts/demo.sh run

test: test-deps ## the checks and tests, with the programs and the wheel that users get; CI runs it
	@scripts/test.sh

test-core: ## the database's unit tests, and its end-to-end tests against the programs of `make core`
	@SHOAL_CORE=ON deps/install.sh test
	@scripts/test.sh core

test-sanitized: test-deps ## the unit tests again, under AddressSanitizer and UndefinedBehaviorSanitizer; CI runs it
	@scripts/test.sh sanitized

test-clients: test-deps ## the official clients and the frameworks' stores, from their registries, against a server
	@scripts/test.sh clients

release-check: test-deps ## all that is too slow for CI, in parts with fixed seeds; ONLY="upgrade tsan-1" for some
	@scripts/release_check.sh $(ONLY)

wheel: portable ## the Python package, in build/dist
	@scripts/wheel.sh

typescript: portable ## the TypeScript package, in build/dist
	@scripts/typescript.sh

test-packages: test-deps ## each kind of package, installed into an empty home directory where it answers a question
	@scripts/test_packages.sh

test-publishers: test-deps release ## each family of models against transformers; MODELS="e5 deberta" for some
	@$(configure) -DSHOAL_TESTS=ON
	@$(call build,bench_outputs)
	@"$$(deps/venv.sh build bench/publishers.txt)/bin/python" bench/publishers.py $(MODELS)

test-arm: test-deps release arm ## those packages and the kernels for NEON, in an emulator
	@scripts/test_arm.sh

test-vnni: test-deps ## the models' kernels for AVX-VNNI and AVX-512, with emulated instructions
	@scripts/test_vnni.sh

test-gpu: test-deps ## a build with Vulkan on Mesa's software device, against its results on the CPU
	@scripts/test_gpu.sh

asan: test-deps ## every test under AddressSanitizer and UndefinedBehaviorSanitizer
	@scripts/test.sh asan

tsan: test-deps ## unit, simulation and fuzz-smoke tests under ThreadSanitizer
	@scripts/test.sh tsan

ubsan: test-deps ## the same under UndefinedBehaviorSanitizer alone
	@scripts/test.sh ubsan

fuzz: test-deps ## each libFuzzer target for FUZZ_SECONDS
	@FUZZ_SECONDS=$(FUZZ_SECONDS) scripts/fuzz.sh

chaos: test-deps release ## new random input, for longer: kills, power cuts, failing system calls, odd requests
	@$(configure) -DSHOAL_TESTS=ON
	@$(call build,all)
	@scripts/chaos.sh $(STEPS)

kills: test-deps release ## 1,000 kills in a cluster of three under its writers, after which nothing may be lost
	@scripts/chaos.sh kills

bench: test-deps release ## recall, speed, memory and life beside peers; BENCH="--only glove,build" for some parts
	@$(configure) -DSHOAL_TESTS=ON
	@$(call build,benches)
	@scripts/bench.sh $(BENCH)

check: ## include directions, style and members that no message carries, without building
	@scripts/check_layers.py
	@scripts/check_style.py
	@scripts/check_messages.py

lint: test-deps check ## formatting and clang-tidy over the whole tree
	@scripts/lint.sh

# The types of the TypeScript client come from shoald.
lint-new: test-deps portable ## the linters of each language over the files made after commit 60f6744; CI runs it
	@scripts/lint_new.py

format: ## rewrite the C and C++ sources as .clang-format says
	@git ls-files '*.c' '*.h' '*.cpp' '*.hpp' | xargs clang-format -i

install: ## programs, libraries, headers and package files under DESTDIR and PREFIX
	@test -e build/lib/libshoal.so && ! grep -q '^SHOAL_CORE:BOOL=ON' build/release/CMakeCache.txt || $(MAKE) release
	@$(install)

install-core: ## the same of `make core`
	@test -e build/core/lib/libshoal.so || $(MAKE) core
	@$(install) --component core
	@mv build/release/install_manifest_core.txt build/release/install_manifest.txt

uninstall: ## removes what the last install of this build has put there
	@test -f build/release/install_manifest.txt || { echo "Nothing was installed from here."; exit 1; }
	@while read -r file || [ -n "$$file" ]; do rm -f "$(DESTDIR)$$file"; done < build/release/install_manifest.txt

pins: ## resolve the *.in requirement files anew, with hashes
	@deps/pins.sh

clean: ## remove what was built here; the cache of dependencies stays
	rm -rf build

help: ## this list
	@grep -E '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/^([a-z-]+):.*## (.*)/  \1|\2/' | column -t -s '|'
