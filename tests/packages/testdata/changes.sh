# shellcheck shell=bash
# Lists the files in which the sandbox of machine.sh differs from the machine below it.
cd /layers/upper || exit
find etc usr var -mindepth 1 | sort | while read -r file; do
  case $file in
    # The databases and logs of the package managers and of systemd, and the backups that useradd makes.
    var/lib/dpkg/info/troupe*) ;;
    var/lib/dpkg/* | var/lib/rpm* | var/log/* | var/lib/systemd* | var/cache/* | etc/*- | etc/.pwd.lock) continue ;;
  esac
  if [[ -f $file ]]; then
    cmp -s "$file" "../lower/$file" || echo "/$file $(stat -c '%a %u:%g' "$file") $(cksum <"$file")"
  elif [[ ! -d $file || ! -d ../lower/$file ]]; then
    echo "/$file $(stat -c '%a %u:%g' "$file")"
  fi
done
