// A node's metrics in the Prometheus text format, version 0.0.4.
//
// Pure.
#pragma once

#include <string>
#include <string_view>

#include "access/rights.h"
#include "http/status_snapshot.h"

namespace ram::http {

inline constexpr std::string_view kMetricsType = "text/plain; version=0.0.4; charset=utf-8";

// It names only the tables that `rights` cover.
std::string metrics_text(const StatusSnapshot& snapshot, const access::Rights& rights);
// Only the state, the health and its codes.
std::string health_metrics_text(const StatusSnapshot& snapshot);

}  // namespace ram::http
