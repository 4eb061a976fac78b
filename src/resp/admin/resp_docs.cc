// ram-resp-docs: writes the generated pages of docs/reference, or checks that they are current.
//
//   ram-resp-docs DIRECTORY           writes the pages
//   ram-resp-docs --check DIRECTORY   exits with 1 if a page differs from what would be written
#include <cstdio>
#include <fstream>
#include <iterator>
#include <string>
#include <string_view>

#include "resp/admin/reference_pages.h"

namespace {

bool is_current(const std::string& path, const std::string& text) {
  std::ifstream file(path, std::ios::binary);
  return std::string(std::istreambuf_iterator<char>(file), {}) == text;
}

bool write_page(const std::string& path, const std::string& text) {
  std::ofstream file(path, std::ios::binary);
  file << text;
  file.close();
  return !file.fail();
}

}  // namespace

int main(int argc, char** argv) {
  const bool checks = argc == 3 && std::string_view(argv[1]) == "--check";
  if (!checks && (argc != 2 || argv[1][0] == '-')) {
    std::fprintf(stderr, "usage: ram-resp-docs [--check] docs/reference\n");
    return 2;
  }
  const char* const directory = argv[argc - 1];
  for (const ram::resp::ReferencePage& page : ram::resp::reference_pages()) {
    const std::string path = std::string(directory) + "/" + page.path;
    if (is_current(path, page.text)) continue;
    if (checks) {
      std::fprintf(stderr, "%s is stale.\nRemedy: ram-resp-docs %s\n", path.c_str(), directory);
      return 1;
    }
    if (!write_page(path, page.text)) {
      std::fprintf(stderr, "ram-resp-docs: cannot write %s\n", path.c_str());
      return 1;
    }
  }
  return 0;
}
