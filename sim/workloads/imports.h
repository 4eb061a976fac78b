// The workload of import mode.
#pragma once

#include <memory>

#include "sim/workloads/workload.h"

namespace ram::sim {

std::unique_ptr<Workload> make_imports(const Scene& scene);

}  // namespace ram::sim
