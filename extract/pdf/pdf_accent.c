#include "extract/pdf/pdf_accent.h"

#include "extract/letter.h"

#include <stddef.h>

uint32_t pdf_accent__join(uint32_t accent, uint32_t letter)
{
    static const struct {
        uint32_t accent;
        const char *pairs; /* a letter without and with it, and so on */
    } accents[] = {
        { 0x60, "aàeèiìoòuùAÀEÈIÌOÒUÙ" },
        { 0xB4, "aáeéiíoóuúyýcćnńsśzźrŕlĺAÁEÉIÍOÓUÚYÝCĆNŃSŚZŹ" },
        { 0x2C6, "aâeêiîoôuûAÂEÊIÎOÔUÛ" },
        { 0x5E, "aâeêiîoôuûAÂEÊIÎOÔUÛ" },
        { 0x2DC, "aãnñoõAÃNÑOÕ" },
        { 0x7E, "aãnñoõAÃNÑOÕ" },
        { 0xA8, "aäeëiïoöuüyÿAÄEËIÏOÖUÜ" },
        { 0x2C7, "cčeěnňrřsšzždďtťlľCČEĚNŇRŘSŠZŽDĎTŤ" },
        { 0x2DA, "aåuůAÅUŮ" },
        { 0xB0, "aåuůAÅUŮ" },
        { 0xB8, "cçsşCÇSŞ" },
        { 0x2D8, "aăgğAĂGĞ" },
        { 0x2DD, "oőuűOŐUŰ" },
        { 0x2D9, "zżZŻeėIİ" },
    };
    letter = letter == 0x131 ? 'i' : letter; /* TeX takes the dot away first */
    for (size_t i = 0; i < sizeof(accents) / sizeof(accents[0]); i++) {
        struct slice rest = slice_from_str(accents[i].pairs);
        while (accents[i].accent == accent && rest.len > 0) {
            uint32_t plain = letter__take(&rest);
            uint32_t joined = letter__take(&rest);
            if (plain == letter) {
                return joined;
            }
        }
    }
    return 0;
}
