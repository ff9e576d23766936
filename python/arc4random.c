/* The one function for which Debian's libexpat needs glibc 2.36. The wheel's copy of the library is
 * linked with this in its place (scripts/wheel_bundle.py), so that the wheel runs with glibc 2.35.
 */
#include <stdlib.h>
#include <unistd.h>

/* Expat asks for the few bytes of a salt; getentropy gives up to 256. */
void arc4random_buf(void *buf, size_t size)
{
    if (getentropy(buf, size) != 0) {
        abort(); /* as glibc's does */
    }
}
