using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Tests;

/// <summary>Which volume a folder should be on, and is not (rule M19).</summary>
public sealed class MountTests
{
    private static readonly string[] Present =
        ["20 1 8:1 / / rw - ext4 /dev/sda1 rw", "21 20 8:2 / /srv/data rw - xfs /dev/sdb rw"];

    private static readonly string[] Planned =
    [
        "", "  #/dev/sdx /old ext4 defaults 0 2", "UUID=1 / ext4 defaults 0 1", "/swap none swap sw 0 0", "lonely",
        "/dev/sdb\t/srv/data/\txfs", "/dev/sdc  /srv/data/inner xfs nofail", @"/dev/sdd /my\040disk ext4",
    ];

    [Theory]
    [InlineData("/var/lib/app", null)]
    [InlineData("/old/app", null)]
    [InlineData("/srv/data", null)]
    [InlineData("/srv/data/inner2", null)]
    [InlineData("/srv/data/inner", "/srv/data/inner")]
    [InlineData("/my disk/app", "/my disk")]
    public void A_planned_volume_is_missed_only_by_the_folders_on_it(string folder, string? missing)
    {
        var points = Mounts.PointsOf(Planned).ToList();

        Assert.Equal(missing, points.Find(point => Mounts.IsMissing(point, folder, Present)));
        Assert.DoesNotContain(points, point => Mounts.IsMissing(point, folder, present: []));
    }
}
