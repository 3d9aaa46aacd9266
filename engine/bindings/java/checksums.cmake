# Writes the checksums that Maven and Gradle look for beside each of `files`, which are separated by colons.
string(REPLACE : ";" files ${files})
foreach(path IN LISTS files)
  foreach(algorithm MD5 SHA1 SHA256 SHA512)
    file(${algorithm} ${path} sum)
    string(TOLOWER ${algorithm} ending)
    file(WRITE ${path}.${ending} ${sum})
  endforeach()
endforeach()
