#include "fulltext/query.h"
