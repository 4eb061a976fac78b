# The web pages as texts in a source file: each HTML file with its styles and scripts in the place
# of their names.
#
#   cmake -D TO=page.cc -P join_page.cmake

foreach(name IN ITEMS page data)
  file(READ "${CMAKE_CURRENT_LIST_DIR}/${name}.html" ${name})
  foreach(part IN ITEMS page.css data.css words.js chart.js page.js data.js)
    file(READ "${CMAKE_CURRENT_LIST_DIR}/${part}" text)
    string(REPLACE "{${part}}\n" "${text}" ${name} "${${name}}")
  endforeach()
endforeach()
file(WRITE "${TO}" "#include \"http/page.h\"

namespace ram::http {

const std::string_view kPage = R\"page(${page})page\";
const std::string_view kDataPage = R\"page(${data})page\";

}  // namespace ram::http
")
