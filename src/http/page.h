// The web page: page.html with its style and script inlined. The build generates it.
#pragma once

#include <string_view>

namespace ram::http {

extern const std::string_view kPage;
// The same for data.html.
extern const std::string_view kDataPage;

}  // namespace ram::http
