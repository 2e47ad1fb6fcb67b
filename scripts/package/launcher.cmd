@echo off
rem Runs PROGRAM on the Node beside it, from any working directory.
if not exist "%~dp0..\lib\node.exe" (
  echo This file only starts the program in the folder lib of its archive. Unpack the whole archive, and add its folder bin to PATH. 1>&2
  exit /b 1
)
"%~dp0..\lib\node.exe" "%~dp0..\lib\PROGRAM\dist\main.js" %*
exit /b %errorlevel%
