// The unoptimised build of `./run --preview` (cmake/preview.cmake). It says what it is, and refuses
// the uses for which it is too slow.
#pragma once

#include <string>
#include <string_view>

#include "ram/version.h"

namespace ram {

#ifdef RAM_PREVIEW
inline constexpr bool kIsPreview = true;
#else
inline constexpr bool kIsPreview = false;
#endif

inline constexpr std::string_view kPreviewLabel = "unoptimised build";

// "ram 0.7.0", or "ram 0.7.0 (unoptimised build)".
inline std::string name_and_version() {
  const std::string text = "ram " + std::string(kVersion);
  return kIsPreview ? text + " (" + std::string(kPreviewLabel) + ")" : text;
}

}  // namespace ram
