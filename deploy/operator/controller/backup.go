package controller

import (
	"context"
	"time"

	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dlog/operator/api"
	"dlog/operator/chart"
)

func reconcileBackup(ctx context.Context, s scope, backup *api.Backup) (time.Duration, error) {
	isScheduled := backup.Spec.Schedule != ""
	if backup.DeletionTimestamp != nil || (!isScheduled && backup.Status.LastSuccess != nil) {
		return 0, nil
	}
	jobs, err := s.ensureJobs(ctx, backup)
	if err != nil {
		return 0, err
	}
	var last *batch.JobCondition
	var lastJob string
	isRunning := len(jobs) == 0 && !isScheduled
	for _, job := range jobs {
		end := endOf(job)
		if end == nil {
			isRunning = true
			continue
		}
		at, success := &end.LastTransitionTime, backup.Status.LastSuccess
		if end.Type == batch.JobComplete && (success == nil || success.Before(at)) {
			backup.Status.LastSuccess = at
		}
		if last == nil || last.LastTransitionTime.Before(at) {
			last, lastJob = end, job.Name
		}
	}
	switch {
	case last != nil && last.Type == batch.JobFailed:
		s.setCondition("Ready", false, "Failed", last.Message+"; see the log of job "+lastJob)
	case backup.Status.LastSuccess != nil:
		s.setCondition("Ready", true, "Succeeded", "the last backup succeeded")
	default:
		s.setCondition("Ready", false, "Pending", "no backup has finished yet")
	}
	if isRunning {
		return whileBusy, nil
	}
	return whileIdle, nil
}

// ensureJobs writes the Job or CronJob, and returns the backup's jobs.
func (s scope) ensureJobs(ctx context.Context, backup *api.Backup) ([]batch.Job, error) {
	if backup.Spec.Schedule == "" {
		// A job cannot be changed, even if the cluster has a new image.
		var job batch.Job
		if exists, err := s.getOwned(ctx, "Job", backup.Name+"-backup", &job); exists || err != nil {
			return []batch.Job{job}, err
		}
	}
	revision, err := s.stableRevision(ctx, backup.Spec.Cluster)
	if err != nil {
		return nil, err
	}
	objects, err := chart.Backup(chart.Release{Name: backup.Name, Namespace: backup.Namespace}, *revision, backup.Spec)
	if err != nil {
		return nil, err
	}
	if err := s.apply(ctx, objects); err != nil {
		return nil, err
	}
	var labelled batch.JobList
	err = s.List(ctx, &labelled, client.MatchingLabels{"dlog.internal/backup": backup.Name})
	var jobs []batch.Job
	for _, job := range labelled.Items {
		if meta.IsControlledBy(&job, objects[0]) {
			jobs = append(jobs, job)
		}
	}
	return jobs, err
}

// endOf returns the condition with which the job has ended, or nil.
func endOf(job batch.Job) *batch.JobCondition {
	for _, condition := range job.Status.Conditions {
		isEnd := condition.Type == batch.JobComplete || condition.Type == batch.JobFailed
		if isEnd && condition.Status == core.ConditionTrue {
			return &condition
		}
	}
	return nil
}
