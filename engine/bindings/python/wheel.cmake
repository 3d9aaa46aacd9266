# Builds a wheel from this package and a bundle, without the network.
#   python  the interpreter, with pip, setuptools and wheel
#   bundle  the folder of the bundle
#   output  the folder for the wheel
cmake_policy(VERSION 4.4)

set(source ${output}-source)
file(REMOVE_RECURSE ${source} ${output})
foreach(name casbook pyproject.toml README.md)
  file(COPY ${CMAKE_CURRENT_LIST_DIR}/${name} DESTINATION ${source} PATTERN __pycache__ EXCLUDE)
endforeach()
file(COPY ${bundle}/ DESTINATION ${source}/casbook/bundle)

file(STRINGS ${bundle}/revision.txt revision)
file(READ ${source}/casbook/__init__.py package)
string(REGEX REPLACE "(__version__ = \"[^\"]+)" "\\1+${revision}" package "${package}")
file(WRITE ${source}/casbook/__init__.py "${package}")

file(STRINGS ${bundle}/platform.txt platform)
string(REGEX REPLACE "(.+) (.+)\\.(.+)" "manylinux_\\2_\\3_\\1" tag "${platform}")
file(WRITE ${source}/setup.py "import setuptools

class Native(setuptools.Distribution):
    def has_ext_modules(self):
        return True

setuptools.setup(distclass=Native, options={'bdist_wheel': {'py_limited_api': 'cp310', 'plat_name': '${tag}'}})
")
execute_process(COMMAND ${python} -m pip wheel --quiet --no-index --no-deps --no-build-isolation --no-cache-dir
                        --disable-pip-version-check --wheel-dir ${output} ${source} COMMAND_ERROR_IS_FATAL ANY)
