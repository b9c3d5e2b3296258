# cmake -DSOURCE=FILE -DOLD=TEXT -DNEW=TEXT -DOUTPUT=FILE -P mutate.cmake
# Copies a source file and plants a bug: the single occurrence of OLD is replaced by NEW.
file(READ "${SOURCE}" text)
string(FIND "${text}" "${OLD}" first)
string(FIND "${text}" "${OLD}" last REVERSE)
if(first EQUAL -1 OR NOT first EQUAL last)
    message(FATAL_ERROR "${SOURCE} must contain exactly once: ${OLD}")
endif()
string(REPLACE "${OLD}" "${NEW}" text "${text}")
file(WRITE "${OUTPUT}" "${text}")
