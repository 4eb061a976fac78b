# What crosses layers. package/ and platforms/ are steps of ./test of their own.

foreach(directory IN ITEMS api cluster cost docs queues resp http)
  add_subdirectory(${directory})
endforeach()
