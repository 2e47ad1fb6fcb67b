@echo off
rem Runs PROGRAM on the Node beside it, from any working directory.
"%~dp0..\lib\node.exe" "%~dp0..\lib\PROGRAM\dist\main.js" %*
exit /b %errorlevel%
