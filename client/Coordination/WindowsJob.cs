using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace CasPaxos.Client;

/// <summary>
/// Ties processes to the life of this one, with a job object. This process joins the job itself, so each descendant is
/// a member from its first moment.
/// </summary>
[SupportedOSPlatform("windows")]
internal static class WindowsJob
{
    private const int ProcessIds = 3; // JobObjectBasicProcessIdList
    private const int ExtendedLimits = 9; // JobObjectExtendedLimitInformation
    private const int KillOnClose = 0x2000;
    private const int MayQuery = 4;
    private const int MayTerminate = 1;
    private const int IdsMax = 1024;

    private static readonly Lazy<SafeWaitHandle> Own = new(Create);

    /// <summary>The name of this process's job.</summary>
    public static string Name { get; } = $"caspaxos-{Guid.NewGuid():n}";

    /// <summary>From now on, Windows kills all that this process starts when it ends, however it ends.</summary>
    /// <exception cref="Win32Exception">Windows refuses the job.</exception>
    public static void Enclose() => _ = Own.Value;

    /// <summary>Kills the members of a job but its owner. Returns when none is left.</summary>
    /// <returns>Their ids.</returns>
    public static HashSet<int> EndMembers(string name, int owner)
    {
        using var job = OpenJob(MayQuery, inherit: false, name);
        var found = new HashSet<int>();
        while (!job.IsInvalid && FindMembers(job).Where(id => id != owner).ToList() is [_, ..] members)
        {
            found.UnionWith(members);
            foreach (var id in members)
            {
                using var process = OpenProcess(MayTerminate, inherit: false, id);
                _ = !process.IsInvalid && TerminateProcess(process, exitCode: 1);
            }

            Thread.Sleep(10);
        }

        return found;
    }

    private static SafeWaitHandle Create()
    {
        var job = CreateJob(attributes: 0, Name);
        var limits = new int[(Environment.Is64BitProcess ? 144 : 112) / sizeof(int)];
        limits[4] = KillOnClose; // The flags follow two limits of time.
        return !job.IsInvalid && SetInformation(job, ExtendedLimits, limits, limits.Length * sizeof(int))
            && Assign(job, process: -1)
                ? job
                : throw new Win32Exception();
    }

    /// <summary>If the list is too short, the call fails, but fills it.</summary>
    private static IEnumerable<int> FindMembers(SafeWaitHandle job)
    {
        var counts = 2 * sizeof(int) / nint.Size;
        var list = new nint[counts + IdsMax];
        _ = QueryInformation(job, ProcessIds, list, list.Length * nint.Size, written: 0);
        return list.Skip(counts).TakeWhile(static id => id != 0).Select(static id => (int)id);
    }

    [DllImport("kernel32", EntryPoint = "CreateJobObjectW", CharSet = CharSet.Unicode, SetLastError = true)]
    private static extern SafeWaitHandle CreateJob(nint attributes, string name);

    [DllImport("kernel32", EntryPoint = "OpenJobObjectW", CharSet = CharSet.Unicode)]
    private static extern SafeWaitHandle OpenJob(int access, bool inherit, string name);

    [DllImport("kernel32", EntryPoint = "SetInformationJobObject", SetLastError = true)]
    private static extern bool SetInformation(SafeWaitHandle job, int kind, int[] information, int bytes);

    [DllImport("kernel32", EntryPoint = "QueryInformationJobObject")]
    private static extern bool QueryInformation(
        SafeWaitHandle job, int kind, [Out] nint[] information, int bytes, nint written);

    [DllImport("kernel32", EntryPoint = "AssignProcessToJobObject", SetLastError = true)]
    private static extern bool Assign(SafeWaitHandle job, nint process);

    [DllImport("kernel32")]
    private static extern SafeProcessHandle OpenProcess(int access, bool inherit, int id);

    [DllImport("kernel32")]
    private static extern bool TerminateProcess(SafeProcessHandle process, int exitCode);
}
