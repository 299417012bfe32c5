using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Sqlite.Storage;

/// <summary>A file that takes up space. If the disk is full, it is deleted, so that the log can be emptied.</summary>
internal sealed class DiskReserve(string path, long bytes)
{
    /// <summary>True if the file exists, or if the options ask for none.</summary>
    private bool _isKept = bytes == 0;

    public bool CanRelease => File.Exists(path);

    /// <summary>Makes the file if it does not exist.</summary>
    /// <exception cref="StoreException">The disk has no space for it.</exception>
    public void Keep()
    {
        if (_isKept)
        {
            return;
        }

        try
        {
            var file = new FileInfo(path);
            if (!file.Exists || file.Length != bytes)
            {
                file.Delete();
                PrivateFile.Create(path, bytes);
            }

            _isKept = true;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new StoreException(
                $"the disk has no space for the reserve of {bytes} bytes ({failure.Message}). " +
                "The store accepts writes again when there is space.",
                failure);
        }
    }

    /// <summary>On Windows, this fails while another program, such as a virus scanner, has the file open.</summary>
    public void Release(StoreException full)
    {
        try
        {
            _isKept = false;
            File.Delete(path);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new StoreException(
                $"the disk is full, and the reserve cannot be deleted ({failure.Message}). Free some space.", failure)
            {
                Code = full.Code,
            };
        }
    }
}
