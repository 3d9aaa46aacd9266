# Gathers the notices of the libraries whose code a package carries.
#
#   NAME.txt          the copyright and the licence of each
#   common-licenses/  the full texts to which Debian's files refer
#   SOURCES           the source package and the version of each
#
# A library is given as the path of one of its files. `own_licenses` is a folder of files NAME.txt, or empty.
cmake_policy(VERSION 4.4)

# Sets `package` to the Debian package that contains the file, or to nothing.
function(find_owning_package package path)
  file(REAL_PATH ${path} real_path)
  # Debian 12 lists some files under /lib, which is a link to /usr/lib.
  string(REGEX REPLACE "^/usr/lib/" "/lib/" listed_path ${real_path})
  execute_process(COMMAND dpkg-query --search ${real_path} ${listed_path} OUTPUT_VARIABLE owners ERROR_QUIET)
  string(REGEX MATCH "^[^ ]+: " owner "${owners}")
  string(REPLACE ": " "" owner "${owner}")
  set(${package} "${owner}" PARENT_SCOPE)
endfunction()

# Sets `name`, `license` and `source`. If there is no licence, `license` is empty.
function(find_license path own_licenses)
  get_filename_component(file_name ${path} NAME)
  string(REGEX REPLACE "(\\.so.*|\\.a|\\.h|Config\\.cmake|-config\\.cmake)$" "" name ${file_name})
  set(license ${own_licenses}/${name}.txt)
  set(source "unknown")
  if(NOT own_licenses OR NOT EXISTS ${license})
    find_owning_package(package ${path})
    string(REGEX REPLACE ":.*" "" without_architecture "${package}")
    set(license /usr/share/doc/${without_architecture}/copyright)
    if(package AND EXISTS ${license})
      execute_process(COMMAND dpkg-query --show "--showformat=\${source:Package} \${source:Version}" ${package}
        OUTPUT_VARIABLE source COMMAND_ERROR_IS_FATAL ANY)
    else()
      set(license "")
    endif()
  endif()
  return(PROPAGATE name license source)
endfunction()

function(write_notices folder own_licenses)
  file(REMOVE_RECURSE ${folder})
  file(WRITE ${folder}/SOURCES
    "These libraries are unchanged. Each line names the source package and the version that one was built from.\n\n")
  foreach(path IN LISTS ARGN)
    find_license(${path} "${own_licenses}")
    if(NOT license)
      message(FATAL_ERROR "The package must contain the licence of ${path}, which was not found. "
                          "Save it as DIR/${name}.txt, and configure with -DCASBOOK_LICENSES=DIR.")
    endif()
    file(COPY_FILE ${license} ${folder}/${name}.txt)
    file(APPEND ${folder}/SOURCES "${name}: ${source}\n")
    file(READ ${license} text)
    string(REGEX MATCHALL "/usr/share/common-licenses/[-.A-Za-z0-9]*[A-Za-z0-9]" full_texts "${text}")
    foreach(full_text IN LISTS full_texts)
      if(EXISTS ${full_text})
        file(COPY ${full_text} DESTINATION ${folder}/common-licenses FOLLOW_SYMLINK_CHAIN)
      endif()
    endforeach()
  endforeach()
  # The third version of the LGPL only adds to that of the GPL.
  if(EXISTS ${folder}/common-licenses/LGPL-3)
    file(COPY /usr/share/common-licenses/GPL-3 DESTINATION ${folder}/common-licenses)
  endif()
endfunction()
