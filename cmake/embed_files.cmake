# cmake -DFILES=<file>;.. -DOUT=<file.c> -P embed_files.cmake
#
# Writes the table of server/front/console/console_files.h, with the bytes of each file.
set(arrays "")
set(rows "")
foreach(file IN LISTS FILES)
    get_filename_component(name "${file}" NAME)
    string(MAKE_C_IDENTIFIER "file_${name}" array)
    file(READ "${file}" hex HEX)
    file(SHA256 "${file}" sum)
    string(SUBSTRING "${sum}" 0 16 sum)
    string(REGEX REPLACE "(..)" "0x\\1," bytes "${hex}")
    string(REPLACE "0x0a," "0x0a,\n" bytes "${bytes}")
    string(APPEND arrays "static const unsigned char ${array}[] = {\n${bytes}};\n")
    string(APPEND rows "    { \"${name}\", \"W/\\\"${sum}\\\"\", ${array}, sizeof(${array}) },\n")
endforeach()
file(WRITE "${OUT}" "#include \"server/front/console/console_files.h\"\n\n${arrays}
const struct console_file console_files[] = {\n${rows}    { NULL, NULL, NULL, 0 },\n};\n")
