/* Endings: the long lists of kind.h, which reader.c needs too. Private to the room. */
#ifndef SHOAL_EXTRACT_ENDINGS_H
#define SHOAL_EXTRACT_ENDINGS_H

#define INI_ENDINGS                                                          \
    ".ini .toml .cfg .cnf .conf .config .properties .env .desktop .service " \
    ".socket .timer .reg .inf .editorconfig .gitconfig .gitmodules"
#define JSON_ENDINGS ".json .jsonl .ndjson .geojson .jsonc .json5 .har .webmanifest"
#define SOURCE_ENDINGS                                                          \
    ".c .h .cc .cpp .cxx .hpp .hh .hxx .ino .cu .m .mm .cs .vb .fs .java .kt "  \
    ".kts .scala .groovy .gradle .go .rs .swift .dart .zig .nim .d .pas .adb "  \
    ".ads .f .for .f90 .f95 .cob .cbl .asm .s .v .sv .vhd .vhdl .py .pyi .pyw " \
    ".pyx .rb .php .pl .pm .tcl .lua .r .jl .js .mjs .cjs .jsx .ts .tsx .vue "  \
    ".svelte .css .scss .sass .less .hs .ml .mli .ex .exs .erl .hrl .clj "      \
    ".cljs .lisp .el .scm .vim .sh .bash .zsh .fish .ksh .ps1 .psm1 .bat .cmd " \
    ".awk .sed .sql .ddl .proto .thrift .graphql .tf .hcl .nix .cmake .mk .am " \
    ".ac .m4 .diff .patch .log .xml .xsd .xsl .xslt .wsdl .dtd .plist .po "     \
    ".pot .ics .vcf .bib makefile gnumakefile dockerfile containerfile "        \
    "cmakelists.txt jenkinsfile vagrantfile gemfile rakefile justfile "         \
    ".bashrc .profile .zshrc .vimrc .gitignore"

#endif
