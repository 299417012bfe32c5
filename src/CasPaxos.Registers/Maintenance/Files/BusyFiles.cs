namespace CasPaxos.Registers.Maintenance;

/// <summary>
/// Windows cannot rename or delete a file that another program has open. Virus scanners and indexers open each new file
/// for a moment.
/// </summary>
internal static class BusyFiles
{
    private const int SharingViolation = unchecked((int)0x8007_0020);
    private const int NotEmpty = unchecked((int)0x8007_0091); // A deleted file keeps its name until it is closed.
    private const int PatienceMilliseconds = 10_000;

    public static void Delete(string path) => Retry(() => File.Delete(path));

    public static void DeleteFolder(string path) => Retry(() => Directory.Delete(path, recursive: true));

    public static void Move(string from, string to, bool overwrite = false) =>
        Retry(() => File.Move(from, to, overwrite));

    /// <summary>Changes files, and tries again for a while if they are in use.</summary>
    public static void Retry(Action change)
    {
        for (var end = Environment.TickCount64 + PatienceMilliseconds; ; Thread.Sleep(50))
        {
            try
            {
                change();
                return;
            }
            catch (IOException busy) when (busy.HResult is SharingViolation or NotEmpty
                && Environment.TickCount64 < end)
            {
                // The other program may be done soon.
            }
        }
    }
}
