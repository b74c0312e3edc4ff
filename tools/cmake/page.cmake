# cmake -D PAGE=DIR -D OUT=FILE -P page.cmake: the page at '/' of the HTTP door as one HTML file in a
# C++ source. page.html names the files that are put into it, each on a line of its own: @FILE@. A
# browser runs its one style and its one script by their hashes alone.
file(READ ${PAGE}/page.html html)
string(REGEX MATCHALL "@[a-z_]+\\.(css|js)@" parts "${html}")
foreach(part IN LISTS parts)
  string(REPLACE "@" "" name ${part})
  file(READ ${PAGE}/${name} text)
  string(REPLACE "${part}\n" "${text}" html "${html}")
endforeach()
foreach(element style script)
  string(FIND "${html}" "<${element}>" begin)
  string(LENGTH "<${element}>" length)
  math(EXPR begin "${begin} + ${length}")
  string(FIND "${html}" "</${element}>" end)
  math(EXPR length "${end} - ${begin}")
  string(SUBSTRING "${html}" ${begin} ${length} text)
  string(SHA256 ${element} "${text}")
endforeach()
file(WRITE ${OUT} "#include \"server/api/http/http_page.h\"

// The page is longer than the 64 KiB that the standard guarantees for a string literal.
#pragma GCC diagnostic ignored \"-Woverlength-strings\"

namespace eddy::server {

const DoorPage& PageOfDoor() {
  static constexpr DoorPage page = {.style_sha256 = \"${style}\",
                            .script_sha256 = \"${script}\",
                            .html = R\"eddy_page(${html})eddy_page\"};
  return page;
}

}  // namespace eddy::server
")
