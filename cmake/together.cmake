# Sources of one target are compiled a few together: what they all include, and the functions that all of them make of
# it, cost the compiler more than they do. together.awk says who can go with whom.
option(THOLOS_TOGETHER "Compile several sources in one step: a clean build takes half of the time" OFF)
# The groups of this build, in the form of cmake/unity_groups.txt, which keeps them stable.
file(WRITE ${tholos_BINARY_DIR}/unity_groups.txt "# TARGET GROUP SOURCE...: a copy of build/unity_groups.txt (docs/internals/development.md).\n")

# tholos_compile_apart(KIND SOURCE...): those of the calling folder that go with each other, and with no others.
function(tholos_compile_apart kind)
  foreach(source ${ARGN})
    set_property(GLOBAL PROPERTY THOLOS_KIND_OF_${CMAKE_CURRENT_SOURCE_DIR}/${source} ${kind})
  endforeach()
endfunction()

function(tholos_compile_together target)
  get_target_property(sources ${target} SOURCES)
  get_target_property(directory ${target} SOURCE_DIR)
  list(FILTER sources INCLUDE REGEX "^[^$/].*\\.cc$")
  list(LENGTH sources count)
  if(NOT THOLOS_TOGETHER OR count LESS 2)
    return()
  endif()
  set(lines "")
  foreach(source ${sources})
    get_property(kind GLOBAL PROPERTY THOLOS_KIND_OF_${directory}/${source})
    if(NOT kind)
      set(kind any)
    endif()
    string(APPEND lines "${kind} ${source}\n")
  endforeach()
  file(WRITE ${tholos_BINARY_DIR}/together.txt "${lines}")
  execute_process(
    COMMAND awk -v root=${tholos_SOURCE_DIR} -v directory=${directory} -v target=${target}
            -v recorded=${tholos_SOURCE_DIR}/cmake/unity_groups.txt
            -f ${tholos_SOURCE_DIR}/cmake/together.awk ${tholos_BINARY_DIR}/together.txt
    OUTPUT_VARIABLE groups COMMAND_ERROR_IS_FATAL ANY)
  string(REGEX MATCHALL "[^\n]+" groups "${groups}")
  set(numbers "")
  while(groups)
    # Each line is "SOURCE;GROUP", so two elements. A source of two targets has one group for both: the target is in the
    # name, so that it only meets those of that group there, too.
    list(POP_FRONT groups source group)
    set_property(SOURCE ${directory}/${source} TARGET_DIRECTORY ${target} PROPERTY UNITY_GROUP ${target}_${group})
    list(APPEND numbers ${group})
    string(APPEND members_of_${group} " ${source}")
  endwhile()
  list(REMOVE_DUPLICATES numbers)
  list(SORT numbers COMPARE NATURAL)
  foreach(group ${numbers})
    file(APPEND ${tholos_BINARY_DIR}/unity_groups.txt "${target} ${group}${members_of_${group}}\n")
  endforeach()
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
endfunction()
