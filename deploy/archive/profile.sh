# conclave's programs come first, because Flatcar has a locksmithctl of its own. man finds their pages through PATH.
case $PATH in
  /opt/conclave/bin:*) ;;
  *) export PATH="/opt/conclave/bin:$PATH" ;;
esac
# For bash-completion.
case :${XDG_DATA_DIRS:-}: in
  *:/opt/conclave/share:*) ;;
  *) export XDG_DATA_DIRS="${XDG_DATA_DIRS:-/usr/local/share:/usr/share}:/opt/conclave/share" ;;
esac
