ram_folder(SOURCES flags.cc interrupt.cc output.cc progress.cc usage_error.cc)
