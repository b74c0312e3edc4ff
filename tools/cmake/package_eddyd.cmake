# CPack runs this between staging and packing. With -D CPACK_EDDYD=FILE, the package gets that server instead of the build's own.
if(CPACK_EDDYD)
  execute_process(COMMAND strip -o ${CPACK_TEMPORARY_DIRECTORY}/node/usr/bin/eddyd ${CPACK_EDDYD} COMMAND_ERROR_IS_FATAL ANY)
endif()
