// A node's metrics in the Prometheus text format, version 0.0.4.
//
// Pure.
#pragma once

#include <string>
#include <string_view>

#include "http/status_snapshot.h"

namespace ram::http {

inline constexpr std::string_view kMetricsType = "text/plain; version=0.0.4; charset=utf-8";

std::string metrics_text(const StatusSnapshot& snapshot);
// Only the state, the health and its codes.
std::string health_metrics_text(const StatusSnapshot& snapshot);

}  // namespace ram::http
