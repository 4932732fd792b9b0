# Part of scripts/test: the filters for dotnet test that select tests by their trait Cost. A test without it is cheap. This file must run on
# bash 3.2.
# shellcheck shell=bash disable=SC2034 # the files that source it use the variables

quick_filter='Cost!=slow&Cost!=process&Cost!=full'
# tests/fast.runsettings has the same filter.
fast_filter="($quick_filter)|Cost=smoke"
slow_filter='(Cost=slow|Cost=process)&Cost!=smoke&Cost!=full'
ci_filter='Cost!=full'
in_process_filter='Cost!=process&Cost!=full'
