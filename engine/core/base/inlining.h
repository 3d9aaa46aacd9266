// [[CASBOOK_FLATTEN]] inlines every call in a function, except in instrumented builds. There, each
// access to shared memory carries its probes, and flattened functions take minutes to compile.
#pragma once

#ifdef CASBOOK_INSTRUMENTED
#define CASBOOK_FLATTEN
#else
#define CASBOOK_FLATTEN gnu::flatten
#endif
