// The accumulators behind count, min, max, sum and avg; the functions of collections use them too.
//
// sum and avg keep the type. An integer sum that it cannot hold is an error; averages are computed
// without overflow and cut off. Floating-point sums are exact and rounded once. The average of
// decimals is their sum divided as by the operator. Over nothing, count, sum and avg are 0,
// min and max null. Nulls do not count.
#pragma once

#include <memory>

#include "cql/functions/function.h"

namespace tholos::cql {

std::unique_ptr<Accumulator> MakeCount();
std::unique_ptr<Accumulator> MakeExtreme(const data::DataType& type, bool max);
// The type of a sum or an average must be numeric.
std::unique_ptr<Accumulator> MakeSum(data::TypeId type);
std::unique_ptr<Accumulator> MakeAverage(data::TypeId type);

}  // namespace tholos::cql
