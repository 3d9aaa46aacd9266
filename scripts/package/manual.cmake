# Run by the installation, after made_files.cmake: installs the README, the changelog and the manual. Their links are
# written for the source tree, so each is pointed to the installed file, or else replaced by the file's path as text.
#   source  the root of the source tree
#   manual  where the manual is installed, below the prefix

cmake_policy(VERSION 4.4)

# Sets `result` to the installed place of a path of the source tree, or to nothing if the manual lacks that file.
function(find_installed_path path result)
  set(${result} "" PARENT_SCOPE)
  if(path MATCHES "^(engine/docs|scripts/package/monitoring)(/.*)?$")
    set(${result} /${manual}${CMAKE_MATCH_2} PARENT_SCOPE)
  elseif(path MATCHES "^engine/(examples(/.*)?)$")
    set(${result} /${manual}/${CMAKE_MATCH_1} PARENT_SCOPE)
  elseif(path MATCHES "^(README|CHANGELOG)\\.md$")
    set(${result} /${manual}/${path} PARENT_SCOPE)
  endif()
endfunction()

# Sets `result` to what the link [label](target#anchor) of `page` becomes. Anything but a link to a file of the source
# tree, such as a URL or a line of code, stays as it is.
function(translate_link page link result)
  string(REGEX MATCH "^(!?)\\[(.*)\\]\\(([^#]+)(.*)\\)$" link "${link}")
  set(image_mark "${CMAKE_MATCH_1}")
  set(label "${CMAKE_MATCH_2}")
  set(anchor "${CMAKE_MATCH_4}")
  cmake_path(REPLACE_FILENAME page "${CMAKE_MATCH_3}" OUTPUT_VARIABLE target)
  cmake_path(NORMAL_PATH target)
  find_installed_path("${target}" installed_target)
  find_installed_path("${page}" installed_page)
  cmake_path(GET installed_page PARENT_PATH folder)
  if(NOT EXISTS "${source}/${target}")
    set(${result} "${link}" PARENT_SCOPE)
  elseif(installed_target)
    cmake_path(RELATIVE_PATH installed_target BASE_DIRECTORY ${folder})
    set(${result} "${image_mark}[${label}](${installed_target}${anchor})" PARENT_SCOPE)
  else()
    set(${result} "${label} (`${target}` in the source tree)" PARENT_SCOPE)
  endif()
endfunction()

function(translate_page page result)
  file(READ ${source}/${page} rest)
  set(text "")
  while(rest MATCHES "!?\\[[^][]*\\]\\([^#) \n][^) \n]*\\)")
    set(link "${CMAKE_MATCH_0}")
    string(FIND "${rest}" "${link}" start)
    string(SUBSTRING "${rest}" 0 ${start} before)
    string(LENGTH "${before}${link}" end)
    string(SUBSTRING "${rest}" ${end} -1 rest)
    translate_link(${page} "${link}" link)
    string(APPEND text "${before}${link}")
  endwhile()
  set(${result} "${text}${rest}" PARENT_SCOPE)
endfunction()

file(GLOB_RECURSE pages RELATIVE ${source} ${source}/engine/docs/*.md)
foreach(page README.md CHANGELOG.md ${pages})
  translate_page(${page} text)
  find_installed_path(${page} path)
  cmake_path(GET path RELATIVE_PART path)
  file(WRITE $ENV{DESTDIR}${prefix}/${path} "${text}")
  finish(${path})
endforeach()
