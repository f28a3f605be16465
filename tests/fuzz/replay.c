/* Stands in for libFuzzer's main(), so that the AddressSanitizer build of gcc can replay a
 * corpus: `fuzz_NAME FILE...` runs each file once. */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The buffer has the exact size of the file, so that a read past its end is reported. */
static int replay(const char *path)
{
    FILE *file = fopen(path, "rb");
    struct stat info;
    int status = -1;

    if (file == NULL)
        return -1;
    if (fstat(fileno(file), &info) == 0) {
        const size_t size = (size_t)info.st_size;
        uint8_t *data = malloc(size);
        if (data != NULL && fread(data, 1, size, file) == size) {
            LLVMFuzzerTestOneInput(data, size);
            status = 0;
        }
        free(data);
    }
    fclose(file);
    return status;
}

int main(int argc, char **argv)
{
    if (argc < 2) {
        fprintf(stderr, "usage: %s FILE...\n", argv[0]);
        return 2;
    }
    for (int i = 1; i < argc; i++) {
        fprintf(stderr, "%s\n", argv[i]);
        if (replay(argv[i]) != 0) {
            perror("cannot read the file");
            return 1;
        }
    }
    return 0;
}
